package dev.belay.feature.image;

import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import java.io.IOException;
import java.util.Locale;
import java.util.Optional;

/** The optional, user-supplied SHA-256 checksum of an image's source file. */
record ExpectedChecksum(Optional<String> sha256) {
    static ExpectedChecksum of(QueryParameters query) {
        var text = query.text("sha256");
        if (text.isPresent() && !text.get().matches("[0-9a-fA-F]{64}")) {
            throw ProblemException.invalidParameter(
                    "Parameter 'sha256' must be 64 hexadecimal digits, not '%s'. Nothing was changed."
                            .formatted(QueryParameters.toDisplayText(text.get())),
                    "Copy the publisher's SHA-256 checksum, without the file name.");
        }
        return new ExpectedChecksum(text.map(hex -> hex.toLowerCase(Locale.ROOT)));
    }

    void verify(String actualSha256) throws IOException {
        if (sha256.isPresent() && !sha256.get().equals(actualSha256)) {
            throw new IOException(
                    "the file's SHA-256 is %s, but %s was expected. Check that the checksum belongs to this file, or get a new copy"
                            .formatted(actualSha256, sha256.get()));
        }
    }
}
