package dev.belay.decision.access;

import dev.belay.decision.Decision;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The users' keys for one-time codes (TOTP). Each code is recorded as used before it opens a
 * session, so it works only once in the whole cluster.
 *
 * @param required whether a local user without a key may do nothing but set one up
 */
public record SecondFactors(boolean required, List<Factor> factors) {
    public static final SecondFactors NONE = new SecondFactors(false, List.of());

    public SecondFactors {
        factors = List.copyOf(factors);
    }

    /**
     * One user's second factor.
     *
     * @param lastStep the time step of the last accepted code; only later ones are accepted
     * @param recoveryCodes those that are still unused
     */
    public record Factor(String user, Secret key, long lastStep, List<SecretHash> recoveryCodes) {
        public Factor {
            recoveryCodes = List.copyOf(recoveryCodes);
        }
    }

    public sealed interface Input {}

    public record EnableTotp(Factor factor) implements Input {}

    public record DisableTotp(String user) implements Input {}

    /** Is refused if the user has a key. The node that checks a login may not know that yet. */
    public record ConfirmNoTotp(String user) implements Input {}

    /** The sender has checked that the code belongs to this key and time step. */
    public record UseCode(String user, Secret key, long step) implements Input {}

    public record UseRecoveryCode(String user, SecretHash code) implements Input {}

    public record RequireTotp(boolean required) implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record TotpEnabled(Instant at, Factor factor) implements Event {}

    public record TotpDisabled(Instant at, String user) implements Event {}

    public record CodeUsed(Instant at, String user, long step) implements Event {}

    public record RecoveryCodeUsed(Instant at, String user, SecretHash code) implements Event {}

    public record TotpRequirementSet(Instant at, boolean required) implements Event {}

    public Optional<Factor> find(String user) {
        return factors.stream().filter(factor -> factor.user().equals(user)).findFirst();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case EnableTotp(var factor) ->
                    find(factor.user()).isEmpty()
                            ? Decision.accepted(new TotpEnabled(at, factor))
                            : Decision.conflict(
                                    "Two-factor login is already on. Turn it off first");
            case DisableTotp(var user) ->
                    find(user).isPresent()
                            ? Decision.accepted(new TotpDisabled(at, user))
                            : new Decision.Ignored<>("no key");
            case ConfirmNoTotp(var user) ->
                    find(user).isEmpty()
                            ? new Decision.Ignored<>("no key")
                            : Decision.conflict("This account needs a one-time code");
            case UseCode(var user, var key, var step) ->
                    find(user)
                                    .filter(factor ->
                                            factor.key().equals(key) && step > factor.lastStep())
                                    .isPresent()
                            ? Decision.accepted(new CodeUsed(at, user, step))
                            : Decision.conflict(
                                    "This code was already used. Wait for the next one");
            case UseRecoveryCode(var user, var code) ->
                    find(user).filter(factor -> factor.recoveryCodes().contains(code)).isPresent()
                            ? Decision.accepted(new RecoveryCodeUsed(at, user, code))
                            : Decision.conflict(
                                    "This recovery code is incorrect or was already used");
            case RequireTotp(var isRequired) ->
                    isRequired == required
                            ? new Decision.Ignored<>("no change")
                            : Decision.accepted(new TotpRequirementSet(at, isRequired));
        };
    }

    public SecondFactors apply(Event event) {
        return switch (event) {
            case TotpEnabled(_, var factor) -> replace(factor.user(), Optional.of(factor));
            case TotpDisabled(_, var user) -> replace(user, Optional.empty());
            case CodeUsed(_, var user, var step) ->
                    replace(
                            user,
                            find(user)
                                    .map(factor ->
                                            new Factor(
                                                    user,
                                                    factor.key(),
                                                    step,
                                                    factor.recoveryCodes())));
            case RecoveryCodeUsed(_, var user, var code) ->
                    replace(
                            user,
                            find(user)
                                    .map(factor ->
                                            new Factor(
                                                    user,
                                                    factor.key(),
                                                    factor.lastStep(),
                                                    factor.recoveryCodes().stream()
                                                            .filter(other -> !other.equals(code))
                                                            .toList())));
            case TotpRequirementSet(_, var isRequired) -> new SecondFactors(isRequired, factors);
        };
    }

    private SecondFactors replace(String user, Optional<Factor> factor) {
        return new SecondFactors(
                required,
                Stream.concat(
                                factors.stream().filter(other -> !other.user().equals(user)),
                                factor.stream())
                        .toList());
    }
}
