package dev.belay.decision.backup;

import dev.belay.model.OffsiteRepository;
import java.util.Optional;

/** A directory to which backup jobs write, and where its backups are copied afterward. */
public record NamedTarget(String name, String directory, Optional<OffsiteRepository> offsite) {
    public boolean isAppendOnly() {
        return offsite.filter(OffsiteRepository::isAppendOnly).isPresent();
    }
}
