package dev.belay.spec;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.joining;

import dev.belay.input.FieldReader;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Reads public SSH keys in OpenSSH or RFC 4716 format. Error messages never quote the input,
 * because the user may have pasted a private key by mistake.
 */
final class SshKeys {
    private static final int MAX_LENGTH = 16 * 1024;
    private static final Pattern KEY_PATTERN =
            Pattern.compile("(?:^|\\s)((?:ssh|ecdsa|sk)-\\S++)[ \\t]++([A-Za-z0-9+/=]++)(?:\\s|$)");

    /** The number of length-prefixed fields in the key data, including the type field. */
    private static final Map<String, Integer> FIELD_COUNT_BY_TYPE =
            Map.of(
                    "ssh-ed25519",
                    2,
                    "ssh-rsa",
                    3,
                    "ecdsa-sha2-nistp256",
                    3,
                    "ecdsa-sha2-nistp384",
                    3,
                    "ecdsa-sha2-nistp521",
                    3,
                    "sk-ssh-ed25519@openssh.com",
                    3,
                    "sk-ecdsa-sha2-nistp256@openssh.com",
                    4);

    private SshKeys() {}

    /**
     * Returns the keys as lines of {@code authorized_keys}. If the input is invalid, adds an error
     * to the reader and returns empty.
     */
    static Optional<List<String>> read(FieldReader reader, FieldReader.Element element) {
        var text = element.node().asString("").replace("\uFEFF", "").strip();
        var lines =
                text.startsWith("---- BEGIN SSH2 PUBLIC KEY")
                        ? List.of(fromRfc4716(text))
                        : text.lines()
                                .map(String::strip)
                                .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                                .toList();
        if (text.length() <= MAX_LENGTH
                && !lines.isEmpty()
                && lines.stream().allMatch(KEY_PATTERN.asPredicate())) {
            return Optional.of(lines);
        }
        reader.addError(
                element.field(),
                "expected a public key from a .pub file, like 'ssh-ed25519 AAAA… you@host'"
                        + (text.contains("PRIVATE KEY") || text.startsWith("PuTTY-User-Key")
                                ? ", but this is a private key. Extract the public key with ssh-keygen -y -f <file>, or puttygen -L <file>"
                                : ". Paste the file's content, not its name, on a single line. Convert other formats with ssh-keygen -i -f <file>"));
        return Optional.empty();
    }

    /** Converts a key from RFC 4716 format, as written by PuTTYgen, to OpenSSH format. */
    private static String fromRfc4716(String text) {
        var data =
                text.replaceAll("\\\\\r?\n", "")
                        .lines()
                        .map(String::strip)
                        .filter(line -> !line.startsWith("----") && !line.contains(":"))
                        .collect(joining());
        return decodeFields(data).stream()
                .findFirst()
                .filter(type -> type.matches("[a-z0-9@.-]+"))
                .map(type -> type + " " + data)
                .orElse("");
    }

    /** Returns why the key will not work for logging in, or empty if it looks valid. */
    static Optional<String> findProblem(String line) {
        return KEY_PATTERN
                .matcher(line)
                .results()
                .findFirst()
                .flatMap(key -> {
                    var type = key.group(1);
                    var keyFields = decodeFields(key.group(2));
                    if (!FIELD_COUNT_BY_TYPE.containsKey(type)) {
                        return Optional.of(
                                "current OpenSSH does not accept this key type in authorized_keys. Create a key with ssh-keygen -t ed25519");
                    }
                    if (keyFields.size() != FIELD_COUNT_BY_TYPE.get(type)
                            || !keyFields.getFirst().equals(type)) {
                        return Optional.of(
                                "the key is truncated or damaged and will not work. Copy the whole line from the .pub file again");
                    }
                    return Optional.of(
                                    "several keys are on one line, and only the first is used. Put each key in a separate list entry")
                            .filter(_ ->
                                    KEY_PATTERN
                                            .matcher(line.substring(key.end()))
                                            .results()
                                            .anyMatch(nextKey ->
                                                    nextKey.group(2).startsWith("AAAA")));
                });
    }

    /** Splits key data into its fields. Returns an empty list if the data is malformed. */
    private static List<String> decodeFields(String base64) {
        try {
            var data = ByteBuffer.wrap(Base64.getDecoder().decode(base64));
            var keyFields = new ArrayList<String>();
            while (data.hasRemaining()) {
                int length = data.getInt();
                keyFields.add(ISO_8859_1.decode(data.slice(data.position(), length)).toString());
                data.position(data.position() + length);
            }
            return base64.length() % 4 == 0 ? keyFields : List.of();
        } catch (IllegalArgumentException
                | IndexOutOfBoundsException
                | BufferUnderflowException _) {
            return List.of();
        }
    }
}
