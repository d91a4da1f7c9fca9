package dev.belay.decision.access;

import dev.belay.decision.Decision;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The directories and identity providers that users can log in with. */
public record LoginProviders(List<LoginProvider> all) {
    public static final LoginProviders NONE = new LoginProviders(List.of());
    private static final int MAX_PROVIDERS = 4;

    public LoginProviders {
        all = List.copyOf(all);
    }

    public sealed interface Input {}

    public record SetProvider(LoginProvider provider) implements Input {}

    public record RemoveProvider(String name) implements Input {}

    /** Is refused unless the provider has exactly these settings. */
    public record ConfirmProvider(LoginProvider provider) implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record ProviderSet(Instant at, LoginProvider provider) implements Event {}

    public record ProviderRemoved(Instant at, String name) implements Event {}

    public Optional<LoginProvider> find(String name) {
        return all.stream().filter(provider -> provider.name().equals(name)).findFirst();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case SetProvider(var provider) when all.contains(provider) ->
                    new Decision.Ignored<>("no change");
            case SetProvider(var provider)
                    when find(provider.name()).isEmpty() && all.size() >= MAX_PROVIDERS ->
                    Decision.conflict(
                            "A cluster can have at most %d login providers"
                                    .formatted(MAX_PROVIDERS));
            case SetProvider(var provider) -> Decision.accepted(new ProviderSet(at, provider));
            case ConfirmProvider(var provider) ->
                    all.contains(provider)
                            ? new Decision.Ignored<>("no change")
                            : Decision.conflict("The provider was changed during the login");
            case RemoveProvider(var name) ->
                    find(name).isPresent()
                            ? Decision.accepted(new ProviderRemoved(at, name))
                            : new Decision.Ignored<>("no such provider");
        };
    }

    public LoginProviders apply(Event event) {
        return switch (event) {
            case ProviderSet(_, var provider) ->
                    new LoginProviders(
                            Stream.concat(except(provider.name()), Stream.of(provider)).toList());
            case ProviderRemoved(_, var name) -> new LoginProviders(except(name).toList());
        };
    }

    private Stream<LoginProvider> except(String name) {
        return all.stream().filter(provider -> !provider.name().equals(name));
    }
}
