package dev.belay.qemu.site;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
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
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.cfg.DateTimeFeature;

/**
 * Encodes what sites send each other. Decoding trusts nothing, and fails only with an IOException.
 */
public final class SiteWire {
    /** Above the largest answer, which is a batch of blocks. */
    public static final int MAX_ANSWER_BYTES = 3 << 20;

    private static final StreamReadConstraints LIMITS =
            StreamReadConstraints.builder().maxTokenCount(200_000).maxNestingDepth(20).build();

    /** A later release may add fields. */
    private static final ObjectMapper MAPPER =
            Mappers.fieldsOnlyBuilder(JsonFactory.builder().streamReadConstraints(LIMITS).build())
                    .disable(DateTimeFeature.WRITE_DATES_AS_TIMESTAMPS)
                    .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                    .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
                    .withConfigOverride(
                            List.class,
                            list ->
                                    list.setNullHandling(
                                            JsonSetter.Value.forContentNulls(Nulls.FAIL)))
                    .build();

    private SiteWire() {}

    public static String toJson(Object value) {
        return MAPPER.writeValueAsString(value);
    }

    public static <T> T parse(byte[] json, Class<T> type) throws IOException {
        try {
            return Optional.ofNullable(MAPPER.readValue(json, type))
                    .orElseThrow(() -> new IOException("The message is empty"));
        } catch (JacksonException e) {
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
