package dev.belay.http;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests requests with an invalid body, media type, size or HTTP syntax. */
class MalformedRequestTest {
    private static final TestNode node = new TestNode();

    @AfterAll
    static void close() {
        node.close();
    }

    @AfterEach
    void assertNothingChanged() {
        assertThat(node.cluster.vmRequests).isEmpty();
        assertThat(node.get("/api/v1/health/live").status()).isEqualTo(200);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "application/json | '' | empty",
                "application/json | '  ' | empty",
                "application/json | {\"name\": | valid JSON",
                "application/json | [] | no VMs",
                "application/json | 42 | the number 42",
                "application/json | \"web\" | the text 'web'",
                "application/json | null | null",
                "application/json | {} {} | valid JSON",
                "application/json | {\"name\":\"a\",\"name\":\"b\"} | Duplicate field",
                "application/yaml | just text | the text",
                "application/yaml | - a | list entry 1",
                "application/yaml | 'name: [' | valid YAML",
                "application/yaml | '# nothing' | no data",
                "application/yaml | '{name: a, name: b}' | duplicate field 'name'",
                "application/yaml | '{name: !secret web}' | unsupported tag",
                "application/yaml | '&a {name: *a}' | too deep",
                "application/yaml | '[]' | no VMs",
            })
    void refusesMalformedBody(String contentType, String body, String expectedDetail) {
        assertProblem(
                node.send("POST", "/api/v1/vms", contentType, body),
                400,
                "malformed-body",
                expectedDetail,
                "Nothing was changed");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "text/plain", "application/x-www-form-urlencoded", "application/xml"})
    void refusesUnsupportedMediaType(String contentType) {
        assertProblem(
                node.send("POST", "/api/v1/vms", contentType, TestNode.validVmSpec("web")),
                415,
                "unsupported-media-type",
                "application/yaml");
    }

    @ParameterizedTest
    @ValueSource(ints = {64 * 1024 + 1, 1024 * 1024, 3 * 1024 * 1024})
    void refusesOversizedBody(int size) {
        assertProblem(
                node.send("POST", "/api/v1/vms", "application/json", " ".repeat(size)),
                413,
                "body-too-large",
                "65536");
        assertProblem(
                node.send("POST", "/api/v1/vms/web/start", "application/json", " ".repeat(size)),
                413,
                "body-too-large");
    }

    @Test
    void refusesDeeplyNestedBody() {
        assertProblem(
                node.send("POST", "/api/v1/vms", "application/json", "[".repeat(30_000)),
                400,
                "malformed-body");
        assertProblem(
                node.send("POST", "/api/v1/vms", "application/yaml", "[".repeat(30_000)),
                400,
                "malformed-body");
    }

    @Test
    void refusesInvalidUtf8() throws Exception {
        var response =
                sendRaw(
                        "POST /api/v1/vms HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 2\r\nConnection: close\r\n\r\n",
                        new byte[] {(byte) 0xff, (byte) 0xff});

        assertThat(response)
                .startsWith("HTTP/1.1 400")
                .contains("urn:belay:problem:malformed-body", "UTF-8");
    }

    @Test
    void answersRandomBytesWithErrorOrClosesConnection() throws Exception {
        var garbage = new byte[1024 * 1024];
        new Random(1).nextBytes(garbage);

        var response = sendRaw("", garbage);

        if (!response.isEmpty()) {
            assertThat(response)
                    .startsWith("HTTP/1.1 4")
                    .contains("urn:belay:problem:", "\"hint\"");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "NONSENSE AND MORE OF IT\r\n\r\n",
                "GET / HTTP/9.9\r\n\r\n",
                "GET /api/v1/vms HTTP/1.1\r\n\r\n",
                "GET /%zz HTTP/1.1\r\nHost: x\r\n\r\n",
                "GET /api/v1/vms?%zz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
                "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: -5\r\n\r\n",
                "BREW / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
            })
    void answersMalformedHttpWithProblemJson(String request) throws Exception {
        var response = sendRaw(request, new byte[0]);

        assertThat(response)
                .matches("(?s)HTTP/1.1 [45].*")
                .contains(
                        "application/problem+json", "urn:belay:problem:", "\"detail\"", "\"hint\"");
    }

    private static String sendRaw(String head, byte[] body) throws IOException {
        try (var socket = new Socket("127.0.0.1", node.port())) {
            socket.setSoTimeout(10_000);
            try {
                socket.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
                socket.getOutputStream().write(body);
                socket.getOutputStream().flush();
                return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            } catch (SocketException e) {
                // The server closed the connection during the write.
                return "";
            }
        }
    }
}
