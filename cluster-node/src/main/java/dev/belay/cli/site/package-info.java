/** The commands for a second site: pairing, tests of standbys, and takeovers. */
@NullMarked
package dev.belay.cli.site;

import org.jspecify.annotations.NullMarked;
