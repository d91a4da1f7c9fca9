package dev.belay.persistence.kryo;

import java.util.function.IntSupplier;
import org.apache.pekko.actor.setup.Setup;

/**
 * Supplies the current cluster version to an actor system's serializer, which refuses to write
 * values that require a newer version.
 */
public final class VersionSetup extends Setup {
    private final IntSupplier version;

    public VersionSetup(IntSupplier version) {
        this.version = version;
    }

    IntSupplier version() {
        return version;
    }
}
