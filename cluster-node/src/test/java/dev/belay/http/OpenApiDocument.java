package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.networknt.schema.Schema;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SpecificationVersion;
import dev.belay.input.Mappers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpResponse;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.dataformat.yaml.YAMLMapper;

/**
 * Validates responses strictly against the OpenAPI document. The path, status and content type must
 * be documented, and the body must have all required fields and no undocumented fields.
 */
final class OpenApiDocument {
    static final OpenApiDocument INSTANCE = new OpenApiDocument();

    private static final String BASE_PATH = "/api/v1";

    private final JsonNode document;
    private final SchemaRegistry schemaRegistry =
            SchemaRegistry.withDefaultDialect(SpecificationVersion.DRAFT_2020_12);
    private final Map<JsonNode, Schema> validators = new ConcurrentHashMap<>();

    private OpenApiDocument() {
        try (var in = HttpApi.class.getResourceAsStream("openapi.yaml")) {
            document = new YAMLMapper().readTree(Objects.requireNonNull(in));
            document.path("components")
                    .path("schemas")
                    .forEach(OpenApiDocument::convertToStrictJsonSchema);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Converts an OpenAPI 3.0 schema in place: {@code nullable} becomes a union with the null type,
     * and additional properties are forbidden.
     */
    private static void convertToStrictJsonSchema(JsonNode schema) {
        if (schema instanceof ObjectNode object) {
            if (schema.path("nullable").isBoolean()) {
                assertThat(schema.path("type").isString())
                        .as("a nullable schema must declare its type: %s", schema)
                        .isTrue();
                var type = schema.path("type").asString();
                object.putArray("type").add(type).add("null");
                object.remove("nullable");
            }
            if (schema.path("properties").isObject() && !schema.has("additionalProperties")) {
                object.put("additionalProperties", false);
            }
        }
        schema.forEach(OpenApiDocument::convertToStrictJsonSchema);
    }

    void assertResponseConforms(String method, HttpResponse<String> response) throws IOException {
        var path = response.uri().getRawPath();
        var description =
                "%s %s: %d %s".formatted(method, path, response.statusCode(), response.body());
        var contentType =
                response.headers().firstValue("Content-Type").orElse("").replaceFirst(";.*", "");
        var documentedContent =
                findOperation(method, path)
                        .map(operation -> responseSpec(operation, response.statusCode()))
                        // An unknown path or method must produce the standard error response.
                        .orElseGet(() -> resolve("#/components/responses/Failure"))
                        .path("content");

        assertThat(documentedContent.properties())
                .as(description)
                .extracting(Map.Entry::getKey)
                .contains(contentType);
        if (contentType.endsWith("json")) {
            var schema = documentedContent.path(contentType).path("schema");
            assertThat(validatorFor(schema).validate(Mappers.PLAIN.readTree(response.body())))
                    .as(description)
                    .isEmpty();
        }
    }

    /** Compiles the schema together with the components that it may reference. */
    private Schema validatorFor(JsonNode schema) {
        return validators.computeIfAbsent(
                schema,
                _ -> {
                    var root = Mappers.PLAIN.createObjectNode();
                    root.putArray("allOf").add(schema);
                    return schemaRegistry.getSchema(
                            root.set("components", document.path("components")));
                });
    }

    private Optional<JsonNode> findOperation(String method, String path) {
        return document.path("paths").properties().stream()
                .filter(entry ->
                        path.matches(BASE_PATH + entry.getKey().replaceAll("\\{\\w+}", "[^/]+")))
                .map(entry -> entry.getValue().path(method.toLowerCase(Locale.ROOT)))
                .filter(JsonNode::isObject)
                .findFirst();
    }

    private JsonNode responseSpec(JsonNode operation, int status) {
        var responses = operation.path("responses");
        var response = responses.path(String.valueOf(status));
        return resolve(response.isMissingNode() ? responses.path("default") : response);
    }

    private JsonNode resolve(JsonNode response) {
        return response.has("$ref") ? resolve(response.path("$ref").asString()) : response;
    }

    private JsonNode resolve(String reference) {
        return document.at(reference.substring(1));
    }
}
