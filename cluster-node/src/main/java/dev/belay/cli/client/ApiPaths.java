package dev.belay.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;

/** Builds API paths, relative to {@code /api/v1}, from user-supplied names. */
public final class ApiPaths {
    private ApiPaths() {}

    public static String vm(String name) {
        return resourcePath("vm", name, "A VM");
    }

    public static String server(String name) {
        return resourcePath("server", name, "A server");
    }

    public static String image(String name) {
        return resourcePath("image", name, "An image");
    }

    public static String site(String name) {
        return resourcePath("site", name, "A site");
    }

    public static String replication(String vm) {
        return vm(vm).replace("/vms/", "/replications/");
    }

    private static String resourcePath(String resourceType, String name, String errorSubject) {
        if (name.isBlank()) {
            throw new CliException(
                    errorSubject + " name is required.", "See: belay " + resourceType + " list");
        }
        return "/" + resourceType + "s/" + encode(name);
    }

    public static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }
}
