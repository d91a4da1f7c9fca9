package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.access.Accounts.Identity;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SpecPermissions;
import dev.belay.http.Problem.Code;
import dev.belay.input.FieldReader;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.AttributeKey;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * The sender of an API request.
 *
 * @param name the name that appears in audit events
 * @param isUnrestricted whether permission checks are skipped, as they are for the local root user
 *     and on a node that requires no authentication
 * @param address the address of the client machine
 * @param authMethod the login or token that authenticated the caller; empty if no credentials were
 *     needed
 * @param expiresAt when those credentials expire
 */
public record Caller(
        String name,
        Permissions permissions,
        boolean isUnrestricted,
        String address,
        String authMethod,
        Optional<Instant> expiresAt) {
    private static final AttributeKey<Caller> KEY = AttributeKey.create("caller", Caller.class);

    /**
     * The caller on a node that requires no authentication. Audit events show anonymous callers as
     * "somebody".
     */
    public static final Caller ANONYMOUS =
            new Caller("somebody", Permissions.ALL, true, "", "", Optional.empty());

    /**
     * An anonymous caller with read-only access. It is used until this node has determined whether
     * the cluster has user accounts.
     */
    public static final Caller ANONYMOUS_VIEWER =
            new Caller(
                    "somebody",
                    new Permissions(Role.VIEWER, List.of()),
                    false,
                    "",
                    "",
                    Optional.empty());

    /** A process on this machine that runs as root or as the same user as the node. */
    public static final Caller ROOT =
            new Caller("root", Permissions.ALL, true, "", "", Optional.empty());

    /** A caller who presented the token from {@code belay.http.token-file}. */
    public static final Caller SHARED_TOKEN =
            new Caller("token-file", Permissions.ALL, false, "", "token", Optional.empty());

    public static Caller of(Identity identity) {
        return new Caller(
                identity.name(),
                identity.permissions(),
                false,
                "",
                identity.authMethod(),
                Optional.of(identity.expiresAt()));
    }

    /** Returns the caller of a request that has passed access control. */
    public static Caller of(HttpRequest request) {
        return request.getAttribute(KEY)
                .orElseThrow(() ->
                        new IllegalStateException(
                                "Request was not authenticated by AccessControl"));
    }

    public Caller withExpiry(Instant expiry) {
        return new Caller(
                name, permissions, isUnrestricted, address, authMethod, Optional.of(expiry));
    }

    public Caller withAddress(String remoteAddress) {
        return new Caller(name, permissions, isUnrestricted, remoteAddress, authMethod, expiresAt);
    }

    public AuditRecord auditRecord(Object request) {
        return auditRecordForType(request.getClass());
    }

    public AuditRecord auditRecordForType(Class<?> requestType) {
        return auditRecordNamed(WireNames.of(requestType));
    }

    AuditRecord auditRecordNamed(String requestType) {
        return new AuditRecord(Instant.now(), name, address, authMethod, requestType);
    }

    public boolean isAnonymousViewer() {
        return name.equals(ANONYMOUS_VIEWER.name) && !isUnrestricted;
    }

    public HttpRequest attachTo(HttpRequest request) {
        return request.addAttribute(KEY, this);
    }

    public boolean canAccess(VmName vm) {
        return permissions.appliesTo(vm.value());
    }

    /** Describes the VM for a message, omitting its name if the caller may not access it. */
    public String describeVm(VmName vm) {
        return canAccess(vm) ? "VM '%s'".formatted(vm) : "a VM that you cannot access";
    }

    public List<VmSpec> accessibleVms(ClusterReader reader) {
        return reader.vms().stream()
                .map(state -> state.spec())
                .filter(spec -> canAccess(spec.name()))
                .toList();
    }

    /**
     * Throws unless the caller may access the VM. Handlers must call this for any VM that is not
     * named in the request path.
     */
    public void requireAccess(VmName vm) {
        if (!canAccess(vm)) {
            throw new ProblemException(accessDeniedProblem(vm.value()));
        }
    }

    /** Returns an error that does not reveal whether the VM exists. */
    public Problem accessDeniedProblem(String vm) {
        return forbidden(
                "You do not have access to VM '%s': %s has the role %s"
                        .formatted(FieldReader.toDisplayText(vm), name, permissions.describe()));
    }

    public static Problem forbidden(String reason) {
        return new Problem(
                Code.FORBIDDEN, reason + ". Nothing was changed.", "Contact a cluster admin.");
    }

    /**
     * Rejects a specification that refers to VMs or resources outside the caller's permissions. See
     * {@link SpecPermissions}.
     */
    public void requirePermitted(
            VmSpec spec, Optional<VmSpec> currentSpec, List<VmSpec> accessibleVms) {
        requireAccess(spec.name());
        spec.startAfter().stream()
                .filter(vm ->
                        currentSpec.filter(current -> current.startAfter().contains(vm)).isEmpty())
                .forEach(this::requireAccess);
        var denial = SpecPermissions.check(permissions, spec, currentSpec, accessibleVms);
        if (denial.isPresent()) {
            var names =
                    denial.get().names().stream()
                            .map(FieldReader::toDisplayText)
                            .distinct()
                            .sorted()
                            .toList();
            throw new ProblemException(
                    forbidden(denial.get().reason() + ": " + String.join(", ", names)));
        }
    }

    /** Returns whether the caller has logged in with a password that Belay stores. */
    public boolean isLocalUser() {
        return authMethod.startsWith("login ") && !LoginProvider.isExternal(name);
    }
}
