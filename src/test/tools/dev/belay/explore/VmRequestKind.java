package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;

/**
 * The kinds of request that a simulated user can make for a VM. The {@code PROTECT_} requests set
 * the protection level. The order matters, because a {@link Step} refers to a kind by its ordinal.
 */
enum VmRequestKind {
    CREATE,
    START,
    STOP,
    KILL,
    DELETE,
    DELETE_RUNNING,
    PROTECT_RESTART,
    PROTECT_SYSTEM,
    SWITCHOVER,
    START_FROM_OUTDATED_COPY,
    MIGRATE_TO_PEER,
    MIGRATE_TO_THIRD_SERVER;

    boolean isMigration() {
        return this == MIGRATE_TO_PEER || this == MIGRATE_TO_THIRD_SERVER;
    }

    /** Returns whether the request applies only to VMs that are replicated to a second server. */
    boolean requiresPairs() {
        return ordinal() >= PROTECT_RESTART.ordinal();
    }

    VmInput.Request toInput(VmSpec spec) {
        return switch (this) {
            case CREATE -> new VmInput.Create(spec, true);
            case START -> new VmInput.Start();
            case STOP -> new VmInput.Stop(false);
            case KILL -> new VmInput.Stop(true);
            case DELETE -> new VmInput.Delete(false);
            case DELETE_RUNNING -> new VmInput.Delete(true);
            case PROTECT_RESTART -> new VmInput.SetProtectionLevel(ProtectionLevel.RESTART);
            case PROTECT_SYSTEM -> new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM);
            case SWITCHOVER -> new VmInput.Switchover();
            case START_FROM_OUTDATED_COPY, MIGRATE_TO_PEER, MIGRATE_TO_THIRD_SERVER ->
                    throw new IllegalStateException("This request depends on the disk copies");
        };
    }

    /** Returns the number that stands for this kind in a {@link Step}. */
    int stepArgument() {
        return ordinal();
    }
}
