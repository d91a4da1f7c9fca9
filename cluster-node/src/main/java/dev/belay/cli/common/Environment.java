package dev.belay.cli.common;

import java.util.Optional;

/** Looks up environment variables, so that tests can supply their own. */
public interface Environment {
    Optional<String> get(String name);
}
