package dev.belay.http;

import dev.belay.model.WireName;
import dev.belay.model.WireNames;
import java.util.Locale;
import java.util.Map;
import tools.jackson.databind.node.ObjectNode;

/**
 * An API error in the format of RFC 9457 (Problem Details), with a hint on how to resolve it.
 *
 * @param extensions additional JSON members specific to this type of problem
 */
public record Problem(Code code, String detail, String hint, Map<String, Object> extensions) {
    /**
     * The problem types. Never rename them, because clients depend on the names. A test checks that
     * docs/api.md lists each type.
     */
    public enum Code {
        UNAUTHORIZED(401, "Missing or invalid credentials"),
        @WireName("FOREIGN_PAGE")
        CROSS_SITE_REQUEST(403, "Cross-site request blocked"),
        FORBIDDEN(403, "Permission denied"),
        PROVIDER_UNAVAILABLE(503, "The login provider is unavailable"),
        CODE_REQUIRED(401, "One-time code required"),
        TOTP_REQUIRED(403, "Two-factor login must be set up"),
        UNKNOWN_PATH(404, "No such path"),
        VM_NOT_FOUND(404, "No such VM"),
        SERVER_NOT_FOUND(404, "No such server"),
        ACCOUNT_NOT_FOUND(404, "No such user or token"),
        DISK_NOT_FOUND(404, "No such disk"),
        IMAGE_NOT_FOUND(404, "No such image"),
        METHOD_NOT_ALLOWED(405, "Method not allowed"),
        NOT_ACCEPTABLE(406, "Not acceptable"),
        NAME_TAKEN(409, "Name already in use"),
        TOO_MANY_VMS(409, "VM limit reached"),
        NO_FAILOVER_CAPACITY(409, "Refused by the failover capacity policy"),
        CONFLICT(409, "Conflict with the current state"),
        PRECONDITION_FAILED(412, "Changed by someone else"),
        MALFORMED_REQUEST(400, "Malformed request"),
        MALFORMED_BODY(400, "Malformed body"),
        INVALID_PARAMETER(400, "Invalid parameter"),
        @WireName("SLOW_BODY")
        BODY_TIMEOUT(408, "Request body timed out"),
        BODY_TOO_LARGE(413, "Request body too large"),
        UNSUPPORTED_MEDIA_TYPE(415, "Unsupported media type"),
        INVALID_SPEC(422, "Invalid VM specification"),
        INVALID_BODY(422, "Invalid body"),
        INVALID_SOURCE(422, "Cannot import the source"),
        @WireName("NO_SERVER_FITS")
        NO_ELIGIBLE_SERVER(422, "No server can run the VM"),
        UNSUPPORTED(422, "Not supported"),
        UPGRADE_REQUIRED(426, "WebSocket required"),
        TOO_MANY_REQUESTS(429, "Too many requests"),
        OUTCOME_UNKNOWN(503, "Outcome unknown"),
        @WireName("NOT_ANSWERING")
        NOT_RESPONDING(503, "Cluster not responding"),
        NOT_READY(503, "Node not ready"),
        INTERNAL(500, "Internal error");

        private final int status;
        private final String title;

        Code(int status, String title) {
            this.status = status;
            this.title = title;
        }

        int status() {
            return status;
        }

        public String id() {
            return WireNames.of(this).toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    public Problem(Code code, String detail, String hint) {
        this(code, detail, hint, Map.of());
    }

    public Problem wrapDetail(String prefix, String suffix) {
        return new Problem(code, prefix + detail + suffix, hint, extensions);
    }

    ObjectNode toJson(String requestPath) {
        var json = Json.MAPPER.createObjectNode();
        json.put("type", "urn:belay:problem:" + code.id());
        json.put("title", code.title);
        json.put("status", code.status);
        json.put("detail", detail);
        json.put("instance", requestPath);
        json.put("hint", hint);
        extensions.forEach((name, value) -> json.set(name, Json.MAPPER.valueToTree(value)));
        return json;
    }
}
