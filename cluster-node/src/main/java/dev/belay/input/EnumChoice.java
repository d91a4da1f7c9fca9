package dev.belay.input;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.access.Role;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Ipv6;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.OnPowerOff;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * The enum constants that a user may choose from. Parsing ignores case and treats hyphens as
 * underscores.
 */
public record EnumChoice<E extends Enum<E>>(List<E> options) {
    public static final EnumChoice<ProtectionLevel> LEVEL =
            new EnumChoice<>(List.of(ProtectionLevel.values()));
    public static final EnumChoice<OnPowerOff> ON_POWER_OFF =
            new EnumChoice<>(List.of(OnPowerOff.values()));
    public static final EnumChoice<Role> ROLE = new EnumChoice<>(List.of(Role.values()));
    public static final EnumChoice<DiskKind> DISK_KIND =
            new EnumChoice<>(List.of(DiskKind.values()));
    public static final EnumChoice<DiskBus> DISK_BUS = new EnumChoice<>(List.of(DiskBus.values()));
    public static final EnumChoice<NicModel> NIC_MODEL =
            new EnumChoice<>(List.of(NicModel.values()));
    public static final EnumChoice<GuestOs> GUEST_OS = new EnumChoice<>(List.of(GuestOs.values()));
    public static final EnumChoice<Firmware> FIRMWARE =
            new EnumChoice<>(List.of(Firmware.values()));
    public static final EnumChoice<Ipv6> IPV6 = new EnumChoice<>(List.of(Ipv6.values()));

    public Optional<E> parse(String text) {
        return options.stream()
                .filter(option -> option.name().equalsIgnoreCase(text.replace('-', '_')))
                .findFirst();
    }

    public String example() {
        return displayName(options.getFirst());
    }

    public String describeOptions() {
        return options.stream().map(EnumChoice::displayName).collect(joining(", ", "one of ", ""));
    }

    private static String displayName(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
