/**
 * The backup directory format: manifest, verification and retention. Shared by servers and the CLI.
 */
@NullMarked
package dev.belay.backup;

import org.jspecify.annotations.NullMarked;
