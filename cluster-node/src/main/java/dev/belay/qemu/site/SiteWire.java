package dev.belay.qemu.site;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import dev.belay.input.FieldReader;
import dev.belay.input.Mappers;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Optional;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/**
 * Encodes what sites send each other. Decoding trusts nothing, and fails only with an IOException.
 */
public final class SiteWire {
    /** Above the largest answer, which is a batch of blocks. */
    public static final int MAX_ANSWER_BYTES = 3 << 20;

    private static final int MAX_VALUES = 200_000;

    /** A later release may add fields. */
    private static final ObjectMapper MAPPER =
            Mappers.fieldsOnlyBuilder()
                    .addModule(new JavaTimeModule())
                    .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
                    .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                    .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
                    .withConfigOverride(
                            List.class,
                            list ->
                                    list.setSetterInfo(
                                            JsonSetter.Value.forContentNulls(Nulls.FAIL)))
                    .build();

    static {
        MAPPER.getFactory()
                .setStreamReadConstraints(
                        StreamReadConstraints.builder()
                                .maxTokenCount(MAX_VALUES)
                                .maxNestingDepth(20)
                                .build());
    }

    private SiteWire() {}

    public static String toJson(Object value) {
        try {
            return MAPPER.writeValueAsString(value);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("Cannot write " + value.getClass().getSimpleName(), e);
        }
    }

    public static <T> T parse(byte[] json, Class<T> type) throws IOException {
        try {
            return Optional.ofNullable(MAPPER.readValue(json, type))
                    .orElseThrow(() -> new IOException("The message is empty"));
        } catch (JsonProcessingException e) {
            throw new IOException(
                    "A message is invalid: "
                            + FieldReader.toDisplayText(e.getOriginalMessage(), 200),
                    e);
        }
    }

    public static byte[] pack(Object value) {
        return compress(toJson(value).getBytes(UTF_8));
    }

    static byte[] compress(byte[] bytes) {
        var out = new ByteArrayOutputStream(bytes.length / 2);
        try (var deflater = new Deflater(Deflater.BEST_SPEED);
                var stream = new DeflaterOutputStream(out, deflater, Pieces.BLOCK_BYTES)) {
            stream.write(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return out.toByteArray();
    }

    public static byte[] decompress(byte[] packed) throws IOException {
        try (var stream = new InflaterInputStream(new ByteArrayInputStream(packed))) {
            var bytes = stream.readNBytes(MAX_ANSWER_BYTES + 1);
            if (bytes.length > MAX_ANSWER_BYTES) {
                throw new IOException("An answer is too large");
            }
            return bytes;
        }
    }
}
