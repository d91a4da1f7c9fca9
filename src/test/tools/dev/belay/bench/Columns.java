package dev.belay.bench;

import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Lays out a table for people. */
final class Columns {
    private Columns() {}

    /**
     * @param words how many of the first columns are words, which begin at the same place. Numbers
     *     end there
     */
    static String text(int words, List<String> head, List<List<String>> rows) {
        var lines = Stream.concat(Stream.of(head), rows.stream()).toList();
        var text = new StringBuilder();
        for (var line : lines) {
            text.append(text.isEmpty() ? "" : "\n");
            for (int i = 0; i < head.size(); i++) {
                int column = i;
                int width = lines.stream().mapToInt(l -> l.get(column).length()).max().orElse(0);
                var space = " ".repeat(width - line.get(i).length());
                text.append(i < words ? line.get(i) + space : space + line.get(i));
                text.append(i < head.size() - 1 ? "  " : "");
            }
        }
        return text.toString();
    }

    /** Three digits of a number, or more of a large one. */
    static String number(double value) {
        return String.format(
                Locale.ROOT, value >= 100 ? "%.0f" : value >= 10 ? "%.1f" : "%.2f", value);
    }
}
