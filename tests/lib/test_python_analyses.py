"""Whole analyses on the frames of `df` and `pl`, beside DuckDB's frames of the same file. `make clients` has both.

    tests/lib/test_python_analyses.py BUILD
"""
import csv
import datetime
import random

from python_package import ENGINE, FOLDER, optional, run

SALES = FOLDER / "sales.csv"
SETUP = ("create type size as enum ('small', 'medium', 'large');"
         f"create table sale as select * from read_csv('{SALES}'); set TimeZone = 'America/New_York'")
ROWS = "select *, fit::size as size, paid - day::timestamptz as delay from sale order by id"
SUMS = "select shop, sum(items) items, avg(percent) mean, sum(price * items) total from sale group by 1 order by 1"


def write_sales():
    rng = random.Random(1)
    with SALES.open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(["id", "shop", "day", "paid", "fit", "price", "percent", "items", "online"])
        for n in range(5000):
            day = datetime.date(2024, 4, 1) + datetime.timedelta(rng.randrange(180))
            gaps = [rng.randrange(9999) / 100, rng.randrange(99) / 10, rng.randrange(1, 9), rng.random() < 0.3]
            writer.writerow([2**60 + n, rng.choice("aaabbc"), day, f"{day} {rng.randrange(24):02}:30:00+00",
                             rng.choice(["small", "medium", "large"]),
                             *(v if rng.random() < 0.9 else "" for v in gaps)])


def both(method, sql):
    duck = optional("duckdb").connect(config={"autoinstall_known_extensions": False})
    duck.execute(SETUP)
    with ENGINE.connect() as c:
        c.execute(SETUP)
        frames = getattr(c, method)(sql), getattr(duck.sql(sql), method)()
        c.rollback()
    return frames


def pandas_computes_the_same():
    pd, np = optional("pandas"), optional("numpy")

    def edited(f):
        f.loc[f.price > 50, ["price", "id"]] = 0
        return f.fillna({"items": 0, "percent": f.percent.median()})

    ours, theirs = both("df", ROWS)
    for step in (lambda f: f, lambda f: f.describe(), lambda f: f.corr(numeric_only=True),
                 lambda f: f.groupby("shop").agg({"percent": ["mean", "std"], "items": "sum", "online": "mean"}),
                 lambda f: f.assign(net=f.price * (1 - f.percent / 100) * f["items"], log=np.log1p(f.price)),
                 lambda f: f[f.day.between("2024-05-01", "2024-05-31") & (f["size"] > "small")],
                 lambda f: f.resample("W", on="day").price.sum().rolling(4).mean().pct_change(),
                 lambda f: f.pivot_table("price", f.paid.dt.hour, "size", observed=False),
                 lambda f: (f.day + pd.Timedelta(days=3)).dt.to_period("M").value_counts(),
                 lambda f: f.delay.dt.total_seconds().quantile([0.5, 0.9]), edited):
        pd.testing.assert_frame_equal(pd.DataFrame(step(ours)), pd.DataFrame(step(theirs)))
    pd.testing.assert_frame_equal(*both("df", SUMS))


def polars_computes_the_same():
    pl, testing = optional("polars"), optional("polars.testing")
    ours, theirs = both("pl", "select * from sale order by id")
    for step in (lambda f: f, lambda f: f.describe(),
                 lambda f: f.select(pl.col("price") * (1 - pl.col("percent") / 100) * pl.col("items")),
                 lambda f: f.group_by("shop").agg(pl.col("percent").mean(), pl.col("price").std()).sort("shop"),
                 lambda f: f.sort("paid").group_by_dynamic("paid", every="1d").agg(pl.col("price").sum()),
                 lambda f: f.filter(pl.col("day") > datetime.date(2024, 6, 1)).select(pl.col("day").dt.weekday())):
        testing.assert_frame_equal(step(ours), step(theirs))
    ours, theirs = both("pl", SUMS)
    testing.assert_frame_equal(ours, theirs.cast({"items": pl.Float64}))


def plots_have_the_same_pixels():
    figure, agg = optional("matplotlib.figure"), optional("matplotlib.backends.backend_agg")

    def pixels(f):
        canvas = agg.FigureCanvasAgg(figure.Figure())
        line, scatter, bars, histogram = canvas.figure.subplots(4)
        f.groupby("day")[["price", "percent"]].mean().plot(ax=line)
        f.plot.scatter("paid", "price", ax=scatter)
        f.groupby("size", observed=False)["items"].sum().plot.bar(ax=bars)
        f.percent.plot.hist(ax=histogram)
        assert len(line.lines) == 2
        return canvas.print_to_buffer()

    ours, theirs = both("df", ROWS)
    assert pixels(ours) == pixels(theirs)


write_sales()
run(pandas_computes_the_same, polars_computes_the_same, plots_have_the_same_pixels)
