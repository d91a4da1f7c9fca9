package dev.belay.http;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import dev.belay.decision.access.Role;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.apache.pekko.http.javadsl.model.HttpMethod;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * What the OpenAPI document says of each operation's {@code x-role}. A route that is not there is
 * for root alone, so nobody can forget to protect one.
 */
public final class Operations {
    private static final String BASE = "/api/v1";
    private static final String FOR_ANYBODY = "anybody";
    private static final String VMS = "vms";

    /** What somebody changes here is their own, or a VM for which their role is looked at. */
    private static final Set<String> OF_PEOPLE = Set.of(VMS, "session");

    private static final String VM = "/" + VMS + "/{name}";

    private final List<Operation> all;

    private Operations(List<Operation> all) {
        this.all = List.copyOf(all);
    }

    /**
     * One of them.
     *
     * @param path its parts; one in braces stands for any name
     * @param role the least that may call it; empty: anybody may, also a stranger
     * @param isOfOneVm whether the path names the VM that it is about
     */
    public record Operation(
            HttpMethod method, List<String> path, Optional<Role> role, boolean isOfOneVm) {
        private boolean isAt(List<String> asked) {
            if (path.size() != asked.size()) {
                return false;
            }
            for (int i = 0; i < path.size(); i++) {
                if (!path.get(i).startsWith("{") && !path.get(i).equals(asked.get(i))) {
                    return false;
                }
            }
            return true;
        }

        /** Whether it changes something that is not of certain VMs. */
        public boolean isOfWholeCluster() {
            return !method.equals(HttpMethods.GET) && !OF_PEOPLE.contains(path.get(2));
        }

        public boolean isForAnybody() {
            return role.isEmpty();
        }
    }

    public static Operations read() {
        try (var document = Operations.class.getResourceAsStream("openapi.yaml")) {
            var found = new ArrayList<Operation>();
            new YAMLMapper()
                    .readTree(Objects.requireNonNull(document))
                    .path("paths")
                    .properties()
                    .forEach(path ->
                            path.getValue().properties().stream()
                                    .filter(one -> one.getValue().has("x-role"))
                                    .map(one ->
                                            operation(path.getKey(), one.getKey(), one.getValue()))
                                    .forEach(found::add));
            return new Operations(found);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Operation operation(String path, String method, JsonNode described) {
        var role = described.path("x-role").asText().toUpperCase(Locale.ROOT);
        return new Operation(
                HttpMethods.lookup(method.toUpperCase(Locale.ROOT)).orElseThrow(),
                parts(List.of((BASE + path).split("/"))),
                role.equalsIgnoreCase(FOR_ANYBODY)
                        ? Optional.empty()
                        : Optional.of(Role.valueOf(role)),
                path.startsWith(VM));
    }

    private static List<String> parts(Iterable<String> path) {
        var parts = new ArrayList<String>();
        path.forEach(part -> {
            if (!part.isEmpty()) {
                parts.add(part);
            }
        });
        return List.copyOf(parts);
    }

    public Optional<Operation> of(HttpRequest request) {
        return at(request).stream()
                .filter(operation -> operation.method().equals(request.method()))
                .findFirst();
    }

    /** What a request with another method would find at the same path. */
    public List<HttpMethod> methods(HttpRequest request) {
        return at(request).stream().map(Operation::method).toList();
    }

    private List<Operation> at(HttpRequest request) {
        var path = path(request);
        return all.stream().filter(operation -> operation.isAt(path)).toList();
    }

    /** The name in a path that has one, decoded as the routes have it. */
    public static String name(HttpRequest request) {
        return path(request).get(3);
    }

    private static List<String> path(HttpRequest request) {
        return parts(request.getUri().pathSegments());
    }
}
