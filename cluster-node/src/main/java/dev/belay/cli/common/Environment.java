package dev.belay.cli.common;

import java.util.Optional;

/** The process's environment variables. */
public interface Environment {
    Optional<String> get(String name);
}
