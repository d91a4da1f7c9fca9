package dev.belay.cli.client;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;

/** Builds paths below {@code /api/v1} from names that the user typed. */
public final class ApiPaths {
    private ApiPaths() {}

    public static String vm(String name) {
        return named("vm", name, "A VM");
    }

    public static String server(String name) {
        return named("server", name, "A server");
    }

    public static String image(String name) {
        return named("image", name, "An image");
    }

    private static String named(String group, String name, String subject) {
        if (name.isBlank()) {
            throw new CliException(subject + " name is required.", "See: belay " + group + " list");
        }
        return "/" + group + "s/" + encoded(name);
    }

    public static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }
}
