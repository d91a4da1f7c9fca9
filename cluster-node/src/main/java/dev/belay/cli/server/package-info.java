/**
 * The commands that manage servers and distribute VMs among them: {@code belay server} and {@code
 * belay spread}.
 */
@NullMarked
package dev.belay.cli.server;

import org.jspecify.annotations.NullMarked;
