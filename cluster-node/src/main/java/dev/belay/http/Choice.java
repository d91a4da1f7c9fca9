package dev.belay.http;

import dev.belay.decision.access.Role;
import dev.belay.model.CardModel;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Level;
import dev.belay.model.OnPowerOff;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;

/** The words of which a user may choose one, in capitals or not. */
record Choice<E extends Enum<E>>(List<E> offered) {
    static final Choice<Level> LEVEL = new Choice<>(List.of(Level.values()));
    static final Choice<OnPowerOff> ON_POWER_OFF = new Choice<>(List.of(OnPowerOff.values()));
    static final Choice<Role> ROLE = new Choice<>(List.of(Role.values()));
    static final Choice<DiskKind> DISK_KIND = new Choice<>(List.of(DiskKind.values()));
    static final Choice<DiskBus> DISK_BUS = new Choice<>(List.of(DiskBus.values()));
    static final Choice<CardModel> CARD_MODEL = new Choice<>(List.of(CardModel.values()));
    static final Choice<GuestSystem> SYSTEM = new Choice<>(List.of(GuestSystem.values()));
    static final Choice<Firmware> FIRMWARE = new Choice<>(List.of(Firmware.values()));

    Optional<E> of(String word) {
        return offered.stream()
                .filter(one -> one.name().equalsIgnoreCase(word.replace('-', '_')))
                .findFirst();
    }

    String example() {
        return word(offered.getFirst());
    }

    String expected() {
        return offered.stream().map(Choice::word).collect(Collectors.joining(", ", "one of ", ""));
    }

    private static String word(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
