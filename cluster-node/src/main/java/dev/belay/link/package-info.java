/**
 * This node's side of redundant cluster links: its routing rules, and the process that probes the
 * links.
 */
@NullMarked
package dev.belay.link;

import org.jspecify.annotations.NullMarked;
