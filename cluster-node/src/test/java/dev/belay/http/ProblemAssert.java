package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.http.TestNode.Response;
import java.util.List;

/** Asserts that a response is a complete {@code application/problem+json} error. */
public final class ProblemAssert {
    private ProblemAssert() {}

    public static void assertProblem(
            Response response, int status, String code, String... detailFragments) {
        assertThat(response.body().path("type").asString())
                .as("%s", response.body())
                .isEqualTo("urn:belay:problem:" + code);
        assertThat(response.status()).isEqualTo(status);
        assertThat(response.contentType()).startsWith("application/problem+json");
        assertThat(response.body().path("status").asInt()).isEqualTo(status);
        for (var field : new String[] {"title", "detail", "hint"}) {
            assertThat(response.body().path(field).asString()).as(field).isNotBlank();
        }
        assertThat(response.body().path("instance").asString())
                .isEqualTo(response.raw().uri().getRawPath());
        assertThat(response.body().path("detail").asString())
                .satisfies(text ->
                        List.of(detailFragments)
                                .forEach(fragment -> assertThat(text).contains(fragment)));
        assertThat(response.body().toString()).doesNotContain("Exception", "\\tat ");
    }
}
