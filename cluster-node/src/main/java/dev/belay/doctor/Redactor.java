package dev.belay.doctor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigRenderOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Removes secrets from a bug report. It remembers each value that it hides in the settings or the
 * API's responses, and then also removes it from the logs.
 */
final class Redactor {
    static final String HIDDEN = "(hidden)";

    private static final Set<String> SECRET_FIELDS =
            Set.of("userData", "networkConfig", "commandLine", "sshKeys", "repository");
    private static final Pattern SECRET_KEY =
            Pattern.compile("(?i).*(pass|secret|token|webhook$|-url$|\\.options\\.).*");
    private static final Pattern SECRET_IN_TEXT =
            Pattern.compile(
                    "(?i)(://(?=[^/\\s@]{1,200}@)|Bearer |(?:password|passwd|secret|token)\"?=\"?)[^\\s@,;\"]{1,2000}");

    /** Shorter values would also hide ordinary words and numbers. */
    private static final int MIN_SECRET_LENGTH = 6;

    private static final int MAX_SECRET_FILE_BYTES = 4096;

    private final Set<String> secrets =
            new TreeSet<>(
                    Comparator.comparingInt(String::length)
                            .reversed()
                            .thenComparing(Comparator.naturalOrder()));

    /** Returns the settings without comments, which may hold old secrets. */
    String settings(Config config) {
        var lines = new TreeSet<String>();
        for (var entry : config.entrySet()) {
            var value = entry.getValue().render(ConfigRenderOptions.concise());
            if (SECRET_KEY.matcher(entry.getKey()).matches()) {
                var text = String.valueOf(entry.getValue().unwrapped());
                boolean isFileName = entry.getKey().endsWith("-file");
                remember(isFileName ? readIfPossible(text) : text);
                value = isFileName ? value : HIDDEN;
            }
            lines.add(entry.getKey() + " = " + value + "\n");
        }
        return String.join("", lines);
    }

    private static String readIfPossible(String file) {
        try (var input = Files.newInputStream(Path.of(file))) {
            return new String(input.readNBytes(MAX_SECRET_FILE_BYTES), StandardCharsets.UTF_8);
        } catch (IOException _) {
            return "";
        }
    }

    /** Hides the secret fields in place, at any depth. */
    JsonNode json(JsonNode value) {
        if (value instanceof ObjectNode object) {
            for (var field : SECRET_FIELDS) {
                var secret = object.path(field);
                if (!secret.asString("").isEmpty() || !secret.isEmpty()) {
                    remember(secret.asString(""));
                    secret.forEach(element -> remember(element.asString("")));
                    object.put(field, HIDDEN);
                }
            }
        }
        value.forEach(this::json);
        return value;
    }

    private void remember(String secret) {
        secret.lines()
                .map(String::strip)
                .filter(line -> line.length() >= MIN_SECRET_LENGTH)
                .forEach(secrets::add);
    }

    String text(String text) {
        var result = text;
        for (var secret : secrets) {
            result = result.replace(secret, HIDDEN);
        }
        return SECRET_IN_TEXT.matcher(result).replaceAll("$1" + HIDDEN);
    }
}
