package dev.belay.bench;

import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Formats benchmark results as a plain-text table. */
final class ColumnFormatter {
    private ColumnFormatter() {}

    static String formatTable(int leftAlignedCount, List<String> header, List<List<String>> rows) {
        var allRows = Stream.concat(Stream.of(header), rows.stream()).toList();
        var text = new StringBuilder();
        for (var row : allRows) {
            text.append(text.isEmpty() ? "" : "\n");
            for (int i = 0; i < header.size(); i++) {
                int column = i;
                int width =
                        allRows.stream()
                                .mapToInt(cells -> cells.get(column).length())
                                .max()
                                .orElse(0);
                var padding = " ".repeat(width - row.get(i).length());
                text.append(i < leftAlignedCount ? row.get(i) + padding : padding + row.get(i));
                text.append(i < header.size() - 1 ? "  " : "");
            }
        }
        return text.toString();
    }

    static String formatNumber(double value) {
        return String.format(
                Locale.ROOT, value >= 100 ? "%.0f" : value >= 10 ? "%.1f" : "%.2f", value);
    }

    static List<String> ratioRow(String name, double value, double baseline) {
        return List.of(
                name, formatNumber(value), formatNumber(baseline), formatNumber(value / baseline));
    }
}
