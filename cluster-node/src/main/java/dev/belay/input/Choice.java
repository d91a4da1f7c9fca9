package dev.belay.input;

import dev.belay.decision.access.Role;
import dev.belay.model.CardModel;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Ipv6;
import dev.belay.model.Level;
import dev.belay.model.OnPowerOff;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;

/** The words of which a user may choose one, in capitals or not. */
public record Choice<E extends Enum<E>>(List<E> offered) {
    public static final Choice<Level> LEVEL = new Choice<>(List.of(Level.values()));
    public static final Choice<OnPowerOff> ON_POWER_OFF =
            new Choice<>(List.of(OnPowerOff.values()));
    public static final Choice<Role> ROLE = new Choice<>(List.of(Role.values()));
    public static final Choice<DiskKind> DISK_KIND = new Choice<>(List.of(DiskKind.values()));
    public static final Choice<DiskBus> DISK_BUS = new Choice<>(List.of(DiskBus.values()));
    public static final Choice<CardModel> CARD_MODEL = new Choice<>(List.of(CardModel.values()));
    public static final Choice<GuestSystem> SYSTEM = new Choice<>(List.of(GuestSystem.values()));
    public static final Choice<Firmware> FIRMWARE = new Choice<>(List.of(Firmware.values()));
    public static final Choice<Ipv6> IPV6 = new Choice<>(List.of(Ipv6.values()));

    public Optional<E> of(String word) {
        return offered.stream()
                .filter(one -> one.name().equalsIgnoreCase(word.replace('-', '_')))
                .findFirst();
    }

    public String example() {
        return word(offered.getFirst());
    }

    public String expected() {
        return offered.stream().map(Choice::word).collect(Collectors.joining(", ", "one of ", ""));
    }

    private static String word(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
