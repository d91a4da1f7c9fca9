package dev.belay.http;

import dev.belay.os.Sha256;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;

/** Identifies one version of a resource's settings, for the headers ETag and If-Match. */
public record EntityTag(String value) {
    private static final int LENGTH = 32;

    /** The settings must always serialize to the same JSON. */
    public static EntityTag of(Object settings) {
        return new EntityTag(
                "\"" + Sha256.hex(Json.serialize(settings)).substring(0, LENGTH) + "\"");
    }

    public static boolean isRequired(HttpRequest request) {
        return request.getHeader("If-Match").isPresent();
    }

    public HttpHeader header() {
        return RawHeader.create("ETag", value);
    }

    /**
     * Throws if the request expects another version.
     *
     * @param subject such as "VM 'web'"
     */
    public void requireMatch(HttpRequest request, String subject) {
        var expected = request.getHeader("If-Match").map(HttpHeader::value).orElse("*");
        if (Stream.of(expected.split(","))
                .map(String::strip)
                .noneMatch(tag -> tag.equals("*") || tag.equals(value))) {
            throw new ProblemException(
                    Problem.Code.PRECONDITION_FAILED,
                    subject + " was changed by someone else in the meantime. Nothing was changed.",
                    "Review the current settings, and repeat your change.");
        }
    }
}
