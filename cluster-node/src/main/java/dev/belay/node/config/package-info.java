/**
 * Reads and validates a node's configuration file. Reports every error, with its line number and a
 * suggested fix.
 */
@NullMarked
package dev.belay.node.config;

import org.jspecify.annotations.NullMarked;
