package dev.belay.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Reads a file with one {@code NAME=value} per line, which becomes restic's environment. Errors
 * never quote the file, because it holds secrets.
 */
final class ResticCredentials {
    private static final int MAX_BYTES = 64 * 1024;
    private static final Pattern ASSIGNMENT =
            Pattern.compile("(?:export\\s+)?([A-Za-z_]\\w*)\\s*=\\s*([\"']?)([^\\x00]*)\\2");

    private static final Pattern REST_ADDRESS = Pattern.compile("(rest:https?://)(?:[^/@]*@)?(.*)");

    private ResticCredentials() {}

    static Map<String, String> read(Path file) throws IOException {
        if (!Files.isRegularFile(file) || !Files.isReadable(file) || Files.size(file) > MAX_BYTES) {
            throw new IOException(
                    "The credentials file %s is missing, unreadable or larger than 64 KiB. Create it with a line RESTIC_PASSWORD=..."
                            .formatted(file));
        }
        // Some variables name programs, which restic would run as root.
        if (!Collections.disjoint(
                Files.getPosixFilePermissions(file),
                PosixFilePermissions.fromString("----w-rw-"))) {
            throw new IOException(
                    "Other users can access the credentials file. Run: chmod 600 " + file);
        }
        return parse(new String(Files.readAllBytes(file), UTF_8), file.toString());
    }

    /** Adds the login of a REST server to its address, because restic 0.14 reads it only there. */
    static String withLogin(String location, Map<String, String> variables) {
        var user = variables.get("RESTIC_REST_USERNAME");
        var address = REST_ADDRESS.matcher(location);
        return user == null || !address.matches()
                ? location
                : "%s%s:%s@%s"
                        .formatted(
                                address.group(1),
                                encode(user),
                                encode(variables.getOrDefault("RESTIC_REST_PASSWORD", "")),
                                address.group(2));
    }

    private static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }

    static Map<String, String> parse(String text, String fileName) throws IOException {
        var variables = new HashMap<String, String>();
        var lines = text.replaceFirst("^\\uFEFF", "").lines().map(String::strip).toList();
        for (int i = 0; i < lines.size(); i++) {
            var matcher = ASSIGNMENT.matcher(lines.get(i));
            if (matcher.matches()) {
                variables.put(matcher.group(1), matcher.group(3));
            } else if (!lines.get(i).isEmpty() && !lines.get(i).startsWith("#")) {
                throw new IOException(
                        "Line %d of %s must have the form NAME=value".formatted(i + 1, fileName));
            }
        }
        if (variables.keySet().stream().noneMatch(name -> name.startsWith("RESTIC_PASSWORD"))) {
            throw new IOException(fileName + " needs a line RESTIC_PASSWORD=...");
        }
        return variables;
    }
}
