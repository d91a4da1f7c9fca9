package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.access.Accounts.Bearer;
import dev.belay.decision.access.Allowance;
import dev.belay.decision.access.Asked;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SpecPermissions;
import dev.belay.http.Problem.Code;
import dev.belay.input.Fields;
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
 * @param from the address of their machine
 * @param with by which login or token they were known; empty: they needed none
 * @param end until when that lets them in
 */
public record Caller(
        String name,
        Allowance may,
        boolean isRoot,
        String from,
        String with,
        Optional<Instant> end) {
    private static final AttributeKey<Caller> KEY = AttributeKey.create("caller", Caller.class);

    /** Where nobody has to say who they are. */
    public static final Caller ANYBODY =
            new Caller("somebody", Allowance.ALL, true, "", "", Optional.empty());

    /** The same, while this node does not know yet whether there are accounts: they only look. */
    public static final Caller LOOKING =
            new Caller(
                    "somebody",
                    new Allowance(Role.VIEWER, List.of()),
                    false,
                    "",
                    "",
                    Optional.empty());

    /** Root on this machine. */
    public static final Caller ROOT =
            new Caller("root", Allowance.ALL, true, "", "", Optional.empty());

    /** Whoever has the word in the file that {@code belay.http.token-file} names. */
    public static final Caller WITH_TOKEN =
            new Caller("token-file", Allowance.ALL, false, "", "token", Optional.empty());

    public static Caller of(Bearer bearer) {
        return new Caller(
                bearer.name(), bearer.may(), false, "", bearer.with(), Optional.of(bearer.end()));
    }

    /** Tells who has sent this request, which has come through the entrance. */
    public static Caller of(HttpRequest request) {
        return request.getAttribute(KEY)
                .orElseThrow(() ->
                        new IllegalStateException("Request was not authenticated by Entrance"));
    }

    public Caller until(Instant expiry) {
        return new Caller(name, may, isRoot, from, with, Optional.of(expiry));
    }

    public Caller at(String address) {
        return new Caller(name, may, isRoot, address, with, end);
    }

    /** What the record of events has of this request. */
    public Asked asks(Object wish) {
        return asksFor(wish.getClass());
    }

    public Asked asksFor(Class<?> wish) {
        return new Asked(Instant.now(), name, from, with, WireNames.of(wish));
    }

    public boolean isLooking() {
        return name.equals(LOOKING.name) && !isRoot;
    }

    public HttpRequest signed(HttpRequest request) {
        return request.addAttribute(KEY, this);
    }

    public boolean mayAskFor(VmName vm) {
        return may.isFor(vm.value());
    }

    /** Names a VM in a sentence, unless they may not see it. */
    public String shown(VmName vm) {
        return mayAskFor(vm) ? "VM '%s'".formatted(vm) : "a VM that you cannot access";
    }

    /** Specifications of the VMs for which their role holds. */
    public List<VmSpec> theirs(ClusterReader reader) {
        return reader.vms().stream()
                .map(vm -> vm.vm().spec())
                .filter(spec -> mayAskFor(spec.name()))
                .toList();
    }

    /** For VMs that a request names elsewhere than in its path. */
    public void mustBeFor(VmName vm) {
        if (!mayAskFor(vm)) {
            throw new ProblemException(isNotFor(vm.value()));
        }
    }

    /** The same whether there is such a VM or not. */
    public Problem isNotFor(String vm) {
        return forbidden(
                "You do not have access to VM '%s': %s has the role %s"
                        .formatted(Fields.shown(vm), name, may.inWords()));
    }

    public static Problem forbidden(String why) {
        return new Problem(
                Code.FORBIDDEN, why + ". Nothing was changed.", "Contact a cluster admin.");
    }

    /**
     * Refuses a specification that reaches beyond the caller's VMs. See {@link SpecPermissions}.
     */
    public void mustBeAllowed(VmSpec spec, Optional<VmSpec> now, List<VmSpec> theirs) {
        mustBeFor(spec.name());
        spec.after().stream()
                .filter(vm -> now.filter(old -> old.after().contains(vm)).isEmpty())
                .forEach(this::mustBeFor);
        var denial = SpecPermissions.denial(may, spec, now, theirs);
        if (denial.isPresent()) {
            var names =
                    denial.get().names().stream().map(Fields::shown).distinct().sorted().toList();
            throw new ProblemException(
                    forbidden(denial.get().why() + ": " + String.join(", ", names)));
        }
    }
}
