package dev.belay.health;

import dev.belay.decision.Component.Kind;
import dev.belay.input.Mappers;
import dev.belay.os.TimeMark;
import dev.belay.tls.ClientTls;
import dev.belay.tls.Fingerprint;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLHandshakeException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/** Reads a management controller over HTTPS, in both the older and the newer schema. */
final class Redfish implements Bmc {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final int MAX_RESPONSE_BYTES = 1 << 20;
    private static final int MAX_MEMBERS = 32;
    private static final String CHASSIS = "/redfish/v1/Chassis";

    /** Controllers block an account or address after a few failed logins. */
    private static final Duration LOGIN_RETRY_INTERVAL = Duration.ofHours(1);

    /** Any other link could take the password to another host. */
    private static final Pattern OWN_PATH = Pattern.compile("/redfish/v1/[\\w.%:~/-]{1,300}");

    private final BmcAccount account;
    private boolean hasSkippedLink;
    private String refusedLogin = "";
    private TimeMark refusedAt = TimeMark.now();

    Redfish(BmcAccount account) {
        this.account = account;
    }

    @Override
    public List<Reading> read() throws IOException {
        hasSkippedLink = false;
        var login = account.user() + ":" + readPassword();
        if (login.equals(refusedLogin) && !refusedAt.isOlderThan(LOGIN_RETRY_INTERVAL)) {
            throw loginRefused();
        }
        var client =
                HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .proxy(HttpClient.Builder.NO_PROXY)
                        .sslContext(
                                account.fingerprint().isEmpty()
                                        ? ClientTls.systemDefault()
                                        : ClientTls.pinnedTo(
                                                Fingerprint.parse(account.fingerprint())))
                        .build();
        try {
            return new Poll(client, login, TimeMark.after(TIMEOUT)).readAll();
        } finally {
            client.shutdownNow();
        }
    }

    private String readPassword() throws IOException {
        try {
            return Files.readString(account.passwordFile()).lines().findFirst().orElse("");
        } catch (IOException e) {
            throw new IOException(
                    "belay.bmc.password-file cannot be read: " + account.passwordFile(), e);
        }
    }

    private static IOException loginRefused() {
        return new IOException(
                "the controller refuses the login; check belay.bmc.user and belay.bmc.password-file");
    }

    private final class Poll {
        private final HttpClient client;
        private final String login;
        private final TimeMark deadline;
        private final List<Reading> readings = new ArrayList<>();

        Poll(HttpClient client, String login, TimeMark deadline) {
            this.client = client;
            this.login = login;
            this.deadline = deadline;
        }

        List<Reading> readAll() throws IOException {
            for (var chassis : membersOf(get(CHASSIS))) {
                addParts(Kind.POWER_SUPPLY, chassis, "Power", "PowerSupplies");
                addParts(Kind.FAN, chassis, "Thermal", "Fans");
            }
            return readings;
        }

        private void addParts(Kind kind, JsonNode chassis, String system, String list)
                throws IOException {
            Iterable<JsonNode> parts =
                    chassis.has(system)
                            ? follow(chassis.path(system)).path(list)
                            : membersOf(
                                    follow(follow(chassis.path(system + "Subsystem")).path(list)));
            for (var part : parts) {
                if (readings.size() < MAX_READINGS) {
                    readings.add(toReading(kind, part));
                }
            }
        }

        private List<JsonNode> membersOf(JsonNode collection) throws IOException {
            var members = new ArrayList<JsonNode>();
            for (var link : collection.path("Members").valueStream().limit(MAX_MEMBERS).toList()) {
                members.add(follow(link));
            }
            members.removeIf(JsonNode::isMissingNode);
            return members;
        }

        private JsonNode follow(JsonNode link) throws IOException {
            return link.has("@odata.id")
                    ? get(link.path("@odata.id").asString(""))
                    : MissingNode.getInstance();
        }

        private JsonNode get(String path) throws IOException {
            if (!OWN_PATH.matcher(path).matches()) {
                throw new IOException("the controller links to something other than itself");
            }
            var response = send(path);
            // Some controllers redirect to the path with a final slash.
            if (response.statusCode() / 100 == 3) {
                response = send(path + "/");
            }
            if (!path.equals(CHASSIS)
                    && (response.statusCode() == 403 || response.statusCode() == 404)) {
                hasSkippedLink = true;
                return MissingNode.getInstance();
            }
            if (response.statusCode() == 401 || response.statusCode() == 403) {
                refusedLogin = login;
                refusedAt = TimeMark.now();
                throw loginRefused();
            }
            if (response.statusCode() != 200) {
                throw new IOException(
                        "the controller answers %s with status %d"
                                .formatted(path, response.statusCode()));
            }
            try {
                return Mappers.PLAIN.readTree(response.body());
            } catch (JacksonException e) {
                throw new IOException(
                        "the controller does not answer %s with JSON".formatted(path), e);
            }
        }

        private HttpResponse<byte[]> send(String path) throws IOException {
            var address = URI.create(account.address());
            try {
                var request =
                        HttpRequest.newBuilder(address.resolve(path))
                                .header(
                                        "Authorization",
                                        "Basic "
                                                + Base64.getEncoder()
                                                        .encodeToString(
                                                                login.getBytes(
                                                                        StandardCharsets.UTF_8)))
                                .header("Accept", "application/json")
                                .build();
                return client.sendAsync(
                                request,
                                HttpResponse.BodyHandlers.limiting(
                                        HttpResponse.BodyHandlers.ofByteArray(),
                                        MAX_RESPONSE_BYTES))
                        .get(deadline.remaining().toMillis(), TimeUnit.MILLISECONDS);
            } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
                if (e.getCause() instanceof SSLHandshakeException) {
                    throw untrusted(address);
                }
                throw new IOException("%s gives no usable answer".formatted(account.address()), e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("the node is stopping", e);
            }
        }
    }

    private static IOException untrusted(URI address) throws IOException {
        var withPort =
                address.getPort() < 0
                        ? URI.create("https://%s:443".formatted(address.getHost()))
                        : address;
        return new IOException(
                "the controller's certificate is not trusted"
                        + ClientTls.findUntrustedFingerprint(withPort, ClientTls.systemDefault())
                                .map(
                                        "; if it is the right one, set belay.bmc.fingerprint = %s"
                                                ::formatted)
                                .orElse(""));
    }

    private static Reading toReading(Kind kind, JsonNode part) {
        var name =
                Stream.of("Name", "FanName", "MemberId", "Id")
                        .map(field -> part.path(field).asString(""))
                        .filter(text -> !text.isBlank())
                        .findFirst()
                        .orElse("");
        var health = part.at("/Status/Health").asString("");
        boolean isSeated = !part.at("/Status/State").asString("").equals("Absent");
        var state =
                !isSeated
                        ? State.SILENT
                        : switch (health) {
                            case "OK" -> State.WORKING;
                            case "Warning", "Critical" -> State.FAULTY;
                            default -> State.UNREADABLE;
                        };
        var position = part.path("MemberId").asString(part.path("Id").asString(""));
        return new Reading(
                kind,
                name,
                position,
                isSeated,
                state,
                "the controller rates its health as " + health);
    }

    @Override
    public boolean listsEveryPart() {
        return !hasSkippedLink;
    }
}
