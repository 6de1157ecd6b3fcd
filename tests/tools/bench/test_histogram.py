"""The latency histogram matches a sorted list with an error of at most 1/128."""

from hypothesis import given
from hypothesis import strategies as st

from tfraft.tools.bench.histogram import LatencyHistogram, bounds_around, bucket_of, lowest_of

TIMES = st.integers(0, 10**11) | st.integers(0, 600)


def histogram_of(times: list[int]) -> LatencyHistogram:
    histogram = LatencyHistogram()
    for us in times:
        histogram.record(us)
    return histogram


@given(st.lists(TIMES, min_size=1, max_size=300), st.integers(1, 1000))
def test_percentile_matches_a_sorted_list_with_an_error_of_1_128(times: list[int], thousandths: int) -> None:
    exact = sorted(times)[max(1, -(-len(times) * thousandths // 1000)) - 1]
    found = histogram_of(times).percentile(thousandths)
    assert found is not None
    assert exact <= found <= exact + exact // 128


@given(st.lists(TIMES, max_size=100))
def test_count_mean_and_maximum_are_exact(times: list[int]) -> None:
    histogram = histogram_of(times)
    assert histogram.count == len(times)
    assert histogram.longest_us == max(times, default=0)
    assert histogram.mean_us == (sum(times) / len(times) if times else None)


@given(st.lists(TIMES, max_size=50), st.lists(TIMES, max_size=50), st.integers(1, 1000))
def test_sum_of_two_histograms_is_the_histogram_of_all_values(
    first: list[int], second: list[int], thousandths: int
) -> None:
    together = histogram_of(first)
    together.add(histogram_of(second))
    both = histogram_of(first + second)
    assert together.percentile(thousandths) == both.percentile(thousandths)
    assert (together.count, together.total_us, together.longest_us) == (both.count, both.total_us, both.longest_us)


@given(TIMES)
def test_value_is_within_the_bounds_of_its_bucket(us: int) -> None:
    bucket = bucket_of(us)
    assert lowest_of(bucket) <= us < lowest_of(bucket + 1)
    assert histogram_of([us]).shortest_us == lowest_of(bucket)


@given(st.lists(TIMES, min_size=1, max_size=100))
def test_each_value_is_counted_between_two_bounds(times: list[int]) -> None:
    histogram = histogram_of(times)
    bounds = bounds_around(histogram.shortest_us, histogram.longest_us)
    assert bounds == sorted(set(bounds))
    assert bounds[0] <= min(times)
    assert max(times) < bounds[-1]
    assert sum(histogram.counts_between(bounds)) == len(times)


def test_empty_histogram_has_no_percentiles_and_no_mean() -> None:
    assert LatencyHistogram().percentile(500) is None
    assert LatencyHistogram().mean_us is None
    assert bounds_around(0, 0) == [0, 1]
    assert bounds_around(150, 1000) == [100, 200, 500, 1000, 2000]
