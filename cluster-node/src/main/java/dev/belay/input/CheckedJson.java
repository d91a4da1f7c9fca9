package dev.belay.input;

import java.io.IOException;
import java.io.InputStream;
import java.util.function.Consumer;
import tools.jackson.core.JacksonException;
import tools.jackson.core.exc.JacksonIOException;
import tools.jackson.databind.JsonNode;

/**
 * Turns Jackson's unchecked exceptions into checked ones, so that the compiler makes a caller
 * handle a damaged file or message like one that it cannot read.
 */
public final class CheckedJson {

    /** The input was read, but is not the expected JSON. */
    public static final class InvalidJsonException extends IOException {
        private static final long serialVersionUID = 1;

        private InvalidJsonException(JacksonException cause) {
            super(cause.getOriginalMessage(), cause);
        }
    }

    /** A call to Jackson. */
    public interface Reading<T> {
        T read() throws IOException;
    }

    private CheckedJson() {}

    public static <T> T read(Reading<T> reading) throws IOException {
        try {
            return reading.read();
        } catch (JacksonIOException e) {
            throw e.getCause();
        } catch (JacksonException e) {
            throw new InvalidJsonException(e);
        }
    }

    /** Passes on each value of a stream or top-level array, without holding them all in memory. */
    public static void forEachValue(InputStream input, Consumer<JsonNode> consumer)
            throws IOException {
        try (var values =
                read(() -> Mappers.PLAIN.readerFor(JsonNode.class).<JsonNode>readValues(input))) {
            while (read(values::hasNextValue)) {
                consumer.accept(read(values::nextValue));
            }
        }
    }
}
