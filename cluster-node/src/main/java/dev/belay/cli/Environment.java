package dev.belay.cli;

import java.util.Optional;

/** The process's environment variables. */
interface Environment {
    Optional<String> get(String name);
}
