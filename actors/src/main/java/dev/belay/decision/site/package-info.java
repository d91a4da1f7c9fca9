/** Decides about second sites: pairing, the age of standbys, and what a site tells the other. */
@NullMarked
package dev.belay.decision.site;

import org.jspecify.annotations.NullMarked;
