package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.access.Accounts.Identity;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.RequestAudited;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SpecPermissions;
import dev.belay.http.Problem.Code;
import dev.belay.input.FieldReader;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.model.WireNames;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.AttributeKey;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * Who has sent a request, and what they may do.
 *
 * @param name as the record of events has it
 * @param isRoot whether no rule holds for them: root on this machine, or anybody whom this node
 *     lets in without asking
 * @param address the address of their machine
 * @param authMethod by which login or token they were known; empty: they needed none
 * @param expiresAt until when that lets them in
 */
public record Caller(
        String name,
        Permissions permissions,
        boolean isRoot,
        String address,
        String authMethod,
        Optional<Instant> expiresAt) {
    private static final AttributeKey<Caller> KEY = AttributeKey.create("caller", Caller.class);

    /** Where nobody has to say who they are. */
    public static final Caller ANONYMOUS =
            new Caller("somebody", Permissions.ALL, true, "", "", Optional.empty());

    /** The same, while this node does not know yet whether there are accounts: they only look. */
    public static final Caller ANONYMOUS_VIEWER =
            new Caller(
                    "somebody",
                    new Permissions(Role.VIEWER, List.of()),
                    false,
                    "",
                    "",
                    Optional.empty());

    /** Root on this machine. */
    public static final Caller ROOT =
            new Caller("root", Permissions.ALL, true, "", "", Optional.empty());

    /** Whoever has the word in the file that {@code belay.http.token-file} names. */
    public static final Caller SHARED_TOKEN =
            new Caller("token-file", Permissions.ALL, false, "", "token", Optional.empty());

    public static Caller of(Identity identity) {
        return new Caller(
                identity.name(), identity.permissions(), false, "", identity.authMethod(), Optional.of(identity.expiresAt()));
    }

    /** Tells who has sent this request, which has come through the entrance. */
    public static Caller of(HttpRequest request) {
        return request.getAttribute(KEY)
                .orElseThrow(() ->
                        new IllegalStateException("Request was not authenticated by Entrance"));
    }

    public Caller withExpiry(Instant expiry) {
        return new Caller(name, permissions, isRoot, address, authMethod, Optional.of(expiry));
    }

    public Caller withAddress(String remoteAddress) {
        return new Caller(name, permissions, isRoot, remoteAddress, authMethod, expiresAt);
    }

    /** What the record of events has of this request. */
    public RequestAudited auditEvent(Object request) {
        return auditEventForType(request.getClass());
    }

    public RequestAudited auditEventForType(Class<?> requestType) {
        return new RequestAudited(Instant.now(), name, address, authMethod, WireNames.of(requestType));
    }

    public boolean isAnonymousViewer() {
        return name.equals(ANONYMOUS_VIEWER.name) && !isRoot;
    }

    public HttpRequest attachTo(HttpRequest request) {
        return request.addAttribute(KEY, this);
    }

    public boolean canAccess(VmName vm) {
        return permissions.appliesTo(vm.value());
    }

    /** Names a VM in a sentence, unless they may not see it. */
    public String describeVm(VmName vm) {
        return canAccess(vm) ? "VM '%s'".formatted(vm) : "a VM that you cannot access";
    }

    /** Specifications of the VMs for which their role holds. */
    public List<VmSpec> accessibleVms(ClusterReader reader) {
        return reader.vms().stream()
                .map(vm -> vm.vm().spec())
                .filter(spec -> canAccess(spec.name()))
                .toList();
    }

    /** For VMs that a request names elsewhere than in its path. */
    public void requireAccess(VmName vm) {
        if (!canAccess(vm)) {
            throw new ProblemException(accessDenied(vm.value()));
        }
    }

    /** The same whether there is such a VM or not. */
    public Problem accessDenied(String vm) {
        return forbidden(
                "You do not have access to VM '%s': %s has the role %s"
                        .formatted(FieldReader.toDisplayText(vm), name, permissions.describe()));
    }

    public static Problem forbidden(String reason) {
        return new Problem(
                Code.FORBIDDEN, reason + ". Nothing was changed.", "Contact a cluster admin.");
    }

    /**
     * Refuses a specification that reaches beyond the caller's VMs. See {@link SpecPermissions}.
     */
    public void requirePermitted(VmSpec spec, Optional<VmSpec> currentSpec, List<VmSpec> accessibleVms) {
        requireAccess(spec.name());
        spec.after().stream()
                .filter(vm -> currentSpec.filter(current -> current.after().contains(vm)).isEmpty())
                .forEach(this::requireAccess);
        var denial = SpecPermissions.check(permissions, spec, currentSpec, accessibleVms);
        if (denial.isPresent()) {
            var names =
                    denial.get().names().stream().map(FieldReader::toDisplayText).distinct().sorted().toList();
            throw new ProblemException(
                    forbidden(denial.get().reason() + ": " + String.join(", ", names)));
        }
    }
}
